// SQLite. The setting is a journal mode and a value of `synchronous`, such as WAL/FULL.
#include <sqlite3.h>

#include "store.h"

static sqlite3 *db;
static sqlite3_stmt *reading, *writing;

bool store_open(const char *folder, const char *setting) {
    char *path = sqlite3_mprintf("%s/db", folder), *slash = strchr(setting, '/');
    char *setup = sqlite3_mprintf(
        "PRAGMA journal_mode = %.*s; PRAGMA synchronous = %s; PRAGMA wal_autocheckpoint = 20;"
        "CREATE TABLE IF NOT EXISTS registers (key INTEGER PRIMARY KEY, record BLOB)",
        (int)(slash - setting), setting, slash + 1);
    bool has_failed = sqlite3_open(path, &db) || sqlite3_exec(db, setup, NULL, NULL, NULL) ||
                      sqlite3_prepare_v2(db, "SELECT record FROM registers WHERE key = ?", -1, &reading, NULL) ||
                      sqlite3_prepare_v2(db, "REPLACE INTO registers VALUES (?, ?)", -1, &writing, NULL);
    return !has_failed || fail(sqlite3_errmsg(db));
}

bool store_get(long key, char *record, size_t *size) {
    *size = 0;
    sqlite3_bind_int64(reading, 1, key);
    if (sqlite3_step(reading) == SQLITE_ROW) {
        const void *data = sqlite3_column_blob(reading, 0);
        copy_record(record, size, data, sqlite3_column_bytes(reading, 0));
    }
    return !sqlite3_reset(reading) || fail(sqlite3_errmsg(db));
}

bool store_put(long key, const char *record, size_t size) {
    sqlite3_bind_int64(writing, 1, key);
    sqlite3_bind_blob(writing, 2, record, size, SQLITE_TRANSIENT);
    sqlite3_step(writing);
    return !sqlite3_reset(writing) || fail(sqlite3_errmsg(db));
}
