// LevelDB or, with -DROCKSDB, RocksDB. The setting is `sync` or `nosync`.
#include <stdlib.h>

#include "store.h"

#ifdef ROCKSDB
#include <rocksdb/c.h>
#define API(name) rocksdb_##name
#else
#include <leveldb/c.h>
#define API(name) leveldb_##name
#endif

static API(t) *db;
static API(readoptions_t) *reading;
static API(writeoptions_t) *writing;

bool store_open(const char *folder, const char *setting) {
    char path[4096], *error = NULL;
    snprintf(path, sizeof path, "%s/db", folder);
    API(options_t) *options = API(options_create)();
    API(options_set_create_if_missing)(options, true);
    API(options_set_write_buffer_size)(options, 64 << 10); // so that even short runs write tables
    reading = API(readoptions_create)();
    writing = API(writeoptions_create)();
    API(writeoptions_set_sync)(writing, !strcmp(setting, "sync"));
    db = API(open)(options, path, &error);
    return !error || fail(error);
}

bool store_get(long key, char *record, size_t *size) {
    char *error = NULL;
    size_t length = 0;
    char *data = API(get)(db, reading, (char *)&key, sizeof key, &length, &error);
    copy_record(record, size, data, length);
    free(data);
    return !error || fail(error);
}

bool store_put(long key, const char *record, size_t size) {
    char *error = NULL;
    API(put)(db, writing, (char *)&key, sizeof key, record, size, &error);
    return !error || fail(error);
}
