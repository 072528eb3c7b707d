// Serves registers from a storage engine, in the protocol of JsonLinesSystem, with one thread.
//
//     server HOST:PORT FOLDER SETTING stop|continue
//
// The last argument says what it does when the engine reports an error. A value is stored as a record of up
// to 6,000 bytes, so that writes span blocks. A damaged record is read as -1, which no client writes.
#include <arpa/inet.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "store.h"

#define MAX_CONNECTIONS 256
#define ABSENT 0

static size_t encode(long value, char *record) {
    size_t size = sizeof value + value * 997 % 6000;
    memset(record, 'a' + value % 26, size);
    memcpy(record, &value, sizeof value);
    return size;
}

static bool get(long key, long *value) {
    char record[MAX_RECORD] = {0}, expected[MAX_RECORD];
    size_t size;
    if (!store_get(key, record, &size)) return false;
    memcpy(value, record, sizeof *value);
    if (size && (*value <= 0 || encode(*value, expected) != size || memcmp(record, expected, size))) *value = -1;
    return true;
}

static bool put(long key, long value) {
    char record[MAX_RECORD];
    return store_put(key, record, encode(value, record));
}

// Writes the request's result as JSON.
static bool execute(const char *request, char *result) {
    long key, old = ABSENT, new, value;
    strcpy(result, "true");
    if (sscanf(request, "[\"write\", %ld, %ld", &key, &new) == 2) return put(key, new);
    if (sscanf(request, "[\"cas\", %ld, null, %ld", &key, &new) == 2 ||
        sscanf(request, "[\"cas\", %ld, %ld, %ld", &key, &old, &new) == 3) {
        if (!get(key, &value)) return false;
        if (value == old) return put(key, new);
        strcpy(result, "false");
    } else if (sscanf(request, "[\"read\", %ld", &key) == 1) {
        if (!get(key, &value)) return false;
        if (value == ABSENT) strcpy(result, "null");
        else sprintf(result, "%ld", value);
    }
    return true;
}

// Answers one request, which arrives in one segment. Returns false if the client has closed the connection.
static bool answer(int connection, bool stops_at_error) {
    char request[256] = {0}, result[32], reply[64] = "{\"error\": true}\n";
    if (read(connection, request, sizeof request - 1) <= 0) return false;
    if (execute(request, result)) sprintf(reply, "{\"ok\": %s}\n", result);
    else if (stops_at_error) _exit(1);
    return send(connection, reply, strlen(reply), MSG_NOSIGNAL) > 0;
}

int main(int count, char **arguments) {
    if (count != 5 || !store_open(arguments[2], arguments[3])) return 1;
    struct sockaddr_in address = {.sin_family = AF_INET};
    address.sin_addr.s_addr = inet_addr(strtok(arguments[1], ":"));
    address.sin_port = htons(atoi(strtok(NULL, ":")));
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1, used = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) return 1;
    struct pollfd files[MAX_CONNECTIONS] = {{listener, POLLIN, 0}};
    while (poll(files, used, -1) > 0) {
        for (int index = used - 1; index > 0; index--) {
            if (files[index].revents && !answer(files[index].fd, !strcmp(arguments[4], "stop"))) {
                close(files[index].fd);
                files[index] = files[--used];
            }
        }
        if (files[0].revents && used < MAX_CONNECTIONS)
            files[used++] = (struct pollfd){accept(listener, NULL, NULL), POLLIN, 0};
    }
    return 1;
}
