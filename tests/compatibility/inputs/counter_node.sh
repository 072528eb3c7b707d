# A node of the workload `unique-ids` that never syncs its counter, and so repeats ids after a power loss.
count=0
[ -s count ] && read -r count _ < count
while read -r line; do
    sender=${line#*'"src":'} sender=${sender%%[,\}]*}
    receiver=${line#*'"dest":'} receiver=${receiver%%[,\}]*}
    id=${line#*'"msg_id":'} id=${id%%[,\}]*}
    case $line in
    *'"init"'*) body='"type": "init_ok"' ;;
    *)
        count=$((count + 1))
        printf '%-1000s\n' "$count" > count # longer than a sector, so that the write can be torn
        body="\"type\": \"generate_ok\", \"id\": $count"
        ;;
    esac
    echo "{\"src\": $receiver, \"dest\": $sender, \"body\": {$body, \"in_reply_to\": $id}}"
done
