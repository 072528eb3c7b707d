# The steps of .ci/run and .ci/full. They need the Python of .python-version, which is the oldest that dscheck supports,
# Rust, and root on Debian to install missing packages. The newest Python is the one on the PATH, or else comes from
# conda-forge, with micromamba.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

NEWEST=3.15
AREAS=(model_checker faults history_checker concurrency handlers services manual product compatibility) # those that take or wait longest first

# Each script has a workspace in the cache, which all checkouts share. The cache is not in the home folder,
# because some servers are installed in it and run as their own users.
cache=${DSCHECK_CI_CACHE:-/var/tmp/dscheck-ci-$UID}
script=$(basename "$0")
workspace=$cache/$script
installed=$workspace/installed # environments, servers, and the records of what has passed with them
scratch=$workspace/scratch

all=
if [[ ${1:-} == --all ]]; then
    all=$1
    shift
fi

unset PYTHONPATH PYTHONDONTWRITEBYTECODE
export PIP_QUIET=1
export DSCHECK_BROWSER=1 DSCHECK_REQUIRE_SYSTEMS=1 # fail instead of skipping if the browser, a server or a compiler is missing
export DSCHECK_CORPUS=${DSCHECK_CORPUS:-$PWD/../shared/corpus}
export DSCHECK_STOP_FILE=$scratch/stopping # see tests/support/passes.py
export CARGO_TARGET_DIR=$workspace/cargo
PYTHON=$("${PYTHON:-python$(<.python-version)}" -c 'import sys; print(sys.executable)')
python3() { "$PYTHON" "$@"; }

# `step NAME [ARGUMENT...]` calls a function in a subshell, and prints how long it took.
step() (
    printf '\n== %s\n' "$*"
    name=$*
    trap '(($? == 0)) || echo "== $name FAILED"' EXIT
    TIMEFORMAT="== $name took %0R s, with %0U s of user and %0S s of system CPU time"
    time "$@"
)

# `begin NAME [ARGUMENT...]` runs a step in the background. `finish`, with the same words, waits for it, and prints its output.
# The status goes through a file, because bash may forget that of a job which ended long ago.
begin() {
    set -m # a process group of its own, for clean_up
    (
        status_file=$scratch/$*.status
        trap 'exit 130' HUP INT TERM
        trap 'echo $? >"$status_file"' EXIT
        step "$@"
    ) </dev/null >"$scratch/$*.log" 2>&1 &
    set +m
    echo $! >"$scratch/$*.pid"
}
finish() {
    [[ -s $scratch/$*.status ]] || wait "$(<"$scratch/$*.pid")" || true
    cat "$scratch/$*.log"
    rm "$scratch/$*.pid"
    grep --quiet --line-regexp 0 "$scratch/$*.status"
}

# After a failure, the steps in the background are interrupted, and report how far they got.
clean_up() {
    local file
    touch "$DSCHECK_STOP_FILE"
    for file in "$scratch"/*.pid; do
        [[ -e $file ]] || continue
        if [[ ! -e ${file%.pid}.status ]] && kill -INT -- "-$(<"$file")"; then
            printf '\nInterrupted because of the failure above:'
        fi
        finish "$(basename "$file" .pid)" || true
    done
}

# -- the cache

digest() { sha256sum | cut -c1-32; }
list_digests() { find "$@" \( -name __pycache__ -o -name '.*_cache' \) -prune -o -type f -print0 | sort -z | xargs -0 sha256sum; }

# Everything runs in a copy of the checkout, so the original may be edited meanwhile. Only changed files are
# copied, which keeps the caches of Cargo, mypy and Python valid for a new clone.
enter_workspace() {
    mkdir -p -m 755 "$cache"
    [[ -O $cache && ! -L $cache ]] || { echo "$cache is not your own folder; set DSCHECK_CI_CACHE to one" >&2; exit 2; }
    mkdir -p "$workspace"
    exec 9>"$workspace/lock"
    flock --nonblock 9 || { echo "waiting for another .ci/$script, which holds $workspace/lock"; flock 9; }
    packages rsync=rsync
    rsync --recursive --links --perms --checksum --delete --exclude=/.git --filter='.-p .gitignore' ./ "$workspace/checkout"
    cd "$workspace/checkout"

    local stamp
    stamp=$installed/for-$({ echo "$PYTHON $NEWEST"; python3 -VV; cat pyproject.toml; } | digest)
    if [[ $all || ! -e $stamp ]]; then
        rm -rf "$installed" .venv
        python3 -m venv .venv
    fi
    rm -rf "$scratch"
    mkdir -p "$scratch" "$installed/passes"
    touch "$stamp"
    export PATH=$PWD/.venv/bin:$PATH
    trap clean_up EXIT
}

# `once NAME [PATH...]` runs a step, unless it has passed with the same files, commands and Rust.
once() {
    local record
    record=$installed/passes/$1-$({ declare -f "$1"; rustc --version; list_digests pyproject.toml "${@:2}"; } | digest)
    if [[ -e $record ]]; then
        printf '\n== %s is skipped: it has passed with the same inputs\n' "$1"
    else
        step "$1"
        touch "$record"
    fi
}

# What the tests depend on, besides the repository and Python's packages.
describe_machine() {
    cat ".ci/$script" .ci/steps.sh
    uname -rm
    rustc --version
    env | grep -E '^(DSCHECK_|RUSTFLAGS|CARGO_PROFILE_)' | grep -v ^DSCHECK_CORPUS= | sort
    local wanted
    for wanted in cc=gcc "${CI_PACKAGES[@]}"; do
        if [[ $wanted == *=* ]]; then
            sha256sum "$(command -v "${wanted%=*}")"
        fi
        dpkg-query --show "${wanted#*=}" "${wanted#*=}-[0-9]*" 2>/dev/null || true
    done
    if [[ -d $DSCHECK_CORPUS ]]; then (cd "$DSCHECK_CORPUS" && list_digests .); fi
}

# `test_areas "AREA..." [OPTION...]` runs pytest on each area, also after a failure. See tests/support/passes.py.
test_areas() {
    local area passes failed=()
    passes=$installed/passes/$(describe_machine | digest)
    trap 'exit 130' INT # pytest handles the signal, so the loop would go on
    for area in $1; do
        printf '\n-- %s\n' "$area ${*:2}"
        pytest --area="$area" --passes="$passes" "${@:2}" 9>&- || failed+=("$area")
    done
    ((${#failed[@]} == 0)) || { echo "these areas failed: ${failed[*]}"; return 1; }
}

# `test_parts "AREA..." [OPTION...]` does so for each folder of an area, so that a failure discards fewer passes.
test_parts() {
    local area part failed=()
    trap 'exit 130' INT
    for area in $1; do
        for part in . $(find "tests/$area" -mindepth 2 -name 'test_*.py' | cut -d/ -f3 | sort -u); do
            test_areas "$area" --part="$part" "${@:2}" || failed+=("$area/$part")
        done
    done
    ((${#failed[@]} == 0)) || { echo "these folders failed: ${failed[*]}"; return 1; }
}

# -- installation

require_newest() {
    command -v "python$NEWEST" micromamba >/dev/null && return
    echo "the tests also run on Python $NEWEST. Put python$NEWEST on the PATH, or micromamba, which installs it." >&2
    exit 2
}

# One wheel serves all versions. After the README's command, cargo has nothing left to compile for it.
wheel() { pip wheel --no-deps --wheel-dir "$scratch" .; }

# `install_wheel EXTRAS [REQUIREMENT...]`. pip would keep an earlier build of the same version.
install_wheel() {
    pip uninstall --quiet --quiet --yes dscheck
    pip install "$(echo "$scratch"/dscheck-*.whl)[$1]" "${@:2}"
}

# `use_environment NAME PYTHON` puts a virtual environment first on the PATH.
use_environment() {
    [[ -x $installed/$1/bin/pip ]] || "$2" -m venv "$installed/$1"
    PATH=$installed/$1/bin:$PATH
}

# `from_conda PROGRAM PACKAGE` installs $installed/PROGRAM/bin/PROGRAM.
from_conda() {
    [[ -x $installed/$1/bin/$1 ]] ||
        micromamba create --yes --quiet --prefix "$installed/$1" --override-channels --channel conda-forge "$2"
}

install_newest() {
    local python=python$NEWEST
    if ! "$python" -c '' 2>/dev/null; then
        from_conda python "python=$NEWEST"
        python=$installed/python/bin/python
    fi
    use_environment newest "$python"
    install_wheel test
}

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
# They also run some of CPython's own tests, on Debian's Python if ours lacks them.
if [[ -x /usr/bin/python3 ]] && ! python3 -c 'import test.test_select' 2>/dev/null; then
    CI_PACKAGES+=("$(/usr/bin/python3 -c 'import sys; print("libpython%d.%d-testsuite" % sys.version_info[:2])')")
fi
