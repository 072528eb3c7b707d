// What server.c needs from a storage engine. Each function returns whether it succeeded.
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define MAX_RECORD 8192

// `setting` names one of the engine's ways of syncing.
bool store_open(const char *folder, const char *setting);
// Copies at most MAX_RECORD bytes. A missing key has the size 0.
bool store_get(long key, char *record, size_t *size);
bool store_put(long key, const char *record, size_t size);

static inline bool fail(const char *message) {
    fprintf(stderr, "%s\n", message);
    return false;
}

static inline void copy_record(char *record, size_t *size, const void *data, size_t length) {
    *size = length < MAX_RECORD ? length : MAX_RECORD;
    if (*size) memcpy(record, data, *size);
}
