# A node of the workload `echo` that replies with the wrong text.
while read -r line; do
    sender=${line#*'"src":'} sender=${sender%%[,\}]*}
    receiver=${line#*'"dest":'} receiver=${receiver%%[,\}]*}
    id=${line#*'"msg_id":'} id=${id%%[,\}]*}
    case $line in
    *'"init"'*) body='"type": "init_ok"' ;;
    *) body='"type": "echo_ok", "echo": "wrong"' ;;
    esac
    echo "{\"src\": $receiver, \"dest\": $sender, \"body\": {$body, \"in_reply_to\": $id}}"
done
