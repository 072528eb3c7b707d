# The steps of .ci/run and .ci/full. They need the oldest Python that dscheck supports, Rust, and root on Debian to install
# missing packages. The newest Python is the one on the PATH, or else comes from conda-forge, with micromamba.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

scratch=$(mktemp -d)
chmod 755 "$scratch" # MySQL is installed here, and runs as its own user
checkout=$scratch/checkout
trap clean_up EXIT

NEWEST=3.15
newest=$scratch/newest

unset PYTHONPATH PYTHONDONTWRITEBYTECODE
export PIP_QUIET=1
export DSCHECK_BROWSER=1 DSCHECK_REQUIRE_SYSTEMS=1 # fail instead of skipping if the browser, a server or a compiler is missing
export DSCHECK_CORPUS=${DSCHECK_CORPUS:-$PWD/../shared/corpus}
python3() { command "${PYTHON:-python3}" "$@"; }

# `step NAME [ARGUMENT...]` calls a function in a subshell, and prints how long it took.
step() (
    printf '\n== %s\n' "$*"
    name=$1
    trap '(($? == 0)) || echo "== $name FAILED"' EXIT
    TIMEFORMAT="== $name took %0R s, with %0U s of user and %0S s of system CPU time"
    time "$@"
)

# `begin NAME [ARGUMENT...]` runs a step in the background. `finish NAME` waits for it, and prints its output.
begin() {
    step "$@" >"$scratch/$1.log" 2>&1 &
    echo $! >"$scratch/$1.pid"
}
finish() {
    local status=0
    wait "$(<"$scratch/$1.pid")" || status=$?
    cat "$scratch/$1.log"
    rm "$scratch/$1.pid"
    return "$status"
}

# After a failure, the steps in the background still report theirs.
clean_up() {
    local file name
    for file in "$scratch"/*.pid; do
        [[ -e $file ]] || continue
        name=$(basename "$file" .pid)
        echo "waiting for the step $name"
        finish "$name" || true
    done
    rm -rf "$scratch"
}

# -- installation

# The README's command makes .venv, so it runs in a copy, which leaves a developer's own .venv alone.
copy_checkout() {
    mkdir "$checkout"
    tar --create --exclude={./.git,./.venv,./engine/target,__pycache__,'*.so'} . | tar --extract --directory "$checkout"
}

use_installation() {
    export PATH="$checkout/.venv/bin:$PATH"
    local installed
    installed=$(python -c 'import dscheck; print(dscheck.__file__)')
    [[ "$installed" == "$checkout"/.venv/* ]] || { echo "not the wheel under test: $installed" >&2; exit 1; }
}

# pip takes the extras from the installed dscheck, so it builds nothing.
extras() { pip install "dscheck[$1]"; }

require_newest() {
    command -v "python$NEWEST" micromamba >/dev/null && return
    echo "the tests also run on Python $NEWEST. Put python$NEWEST on the PATH, or micromamba, which installs it." >&2
    exit 2
}

# One wheel serves all versions. After the README's command, cargo has nothing left to compile for it.
wheel() { "$checkout/.venv/bin/pip" wheel --no-deps --wheel-dir "$scratch" "$checkout"; }

install_newest() {
    local python=python$NEWEST
    if ! "$python" -c '' 2>/dev/null; then
        micromamba create --yes --quiet --prefix "$scratch/python" --override-channels --channel conda-forge "python=$NEWEST"
        python=$scratch/python/bin/python
    fi
    "$python" -m venv "$newest"
    "$newest/bin/pip" install "$(echo "$scratch"/dscheck-*.whl)[test]"
}

on_newest() { PATH="$newest/bin:$PATH" "$@"; }

# Each argument is a Debian package, or PROGRAM=PACKAGE if the program may come from elsewhere.
list_missing() {
    local wanted
    for wanted; do
        if [[ $wanted == *=* ]]; then
            command -v "${wanted%=*}" >/dev/null || echo "${wanted#*=}"
        else
            [[ $(dpkg-query --show --showformat='${db:Status-Status}' "$wanted" 2>/dev/null) == installed ]] || echo "$wanted"
        fi
    done
}

# Sets the array `missing`, and exits if those packages cannot be installed.
require_installable() {
    missing=($(list_missing "$@"))
    if ((${#missing[@]})) && ! { ((EUID == 0)) && command -v apt-get >/dev/null; }; then
        echo "these Debian packages are missing: ${missing[*]}. Install them, or run this script as root on Debian." >&2
        exit 2
    fi
}

packages() {
    require_installable "$@"
    ((${#missing[@]})) || return 0
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

# For the tests of `pytest --ci`: a browser, two databases, network namespaces, and the language of the docs' adapters.
CI_PACKAGES=(chromium=chromium postgresql redis-server iproute2 go=golang-go)
# They also run some of CPython's own tests, which Debian packages apart. That package serves no other Python.
if [[ $(python3 -c 'import sys; print(sys.base_prefix)') == /usr ]] && ! python3 -c 'import test.test_select' 2>/dev/null; then
    CI_PACKAGES+=("$(python3 -c 'import sys; print("libpython%d.%d-testsuite" % sys.version_info[:2])')")
fi

# -- checks

style() {
    ruff check src tests benchmarks examples engine docs/generator
    ruff format --check src tests benchmarks examples engine docs/generator
}

types() {
    mypy
    stubtest --allowlist <(echo 'dscheck\._engine\.(Path|Step|Buffer|DirectCall|__all__)') dscheck._engine
}

engine() {
    cd engine
    PYO3_PYTHON=$(python3 -c 'import sys; print(sys.executable)')
    LD_LIBRARY_PATH=$(python3 -c 'import sysconfig; print(sysconfig.get_config_var("LIBDIR"))')
    export PYO3_PYTHON LD_LIBRARY_PATH CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=0
    cargo fmt --check
    cargo clippy --locked --quiet --all-targets -- -D warnings
    cargo test --locked --quiet
}
