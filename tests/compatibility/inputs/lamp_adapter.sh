# An adapter for lamp.py whose lamp never gets brighter.
while read -r request; do
    case $request in
    *'"op": "state"'* | *'"op":"state"'*) echo '{"state": {"level": 0}}' ;;
    *) echo '{}' ;;
    esac
done
