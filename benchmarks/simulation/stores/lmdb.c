// LMDB. The setting lists flags of its environment, such as WRITEMAP/MAPASYNC.
#include <lmdb.h>

#include "store.h"

static MDB_env *environment;
static MDB_dbi db;

static bool check(int error) { return !error || fail(mdb_strerror(error)); }

bool store_open(const char *folder, const char *setting) {
    unsigned flags = (strstr(setting, "NOSYNC") ? MDB_NOSYNC : 0) | (strstr(setting, "WRITEMAP") ? MDB_WRITEMAP : 0) |
                     (strstr(setting, "MAPASYNC") ? MDB_MAPASYNC : 0);
    MDB_txn *transaction;
    return check(mdb_env_create(&environment)) && check(mdb_env_set_mapsize(environment, 16 << 20)) &&
           check(mdb_env_open(environment, folder, flags, 0644)) &&
           check(mdb_txn_begin(environment, NULL, MDB_RDONLY, &transaction)) &&
           check(mdb_dbi_open(transaction, NULL, 0, &db)) && check(mdb_txn_commit(transaction));
}

bool store_get(long key, char *record, size_t *size) {
    MDB_txn *transaction;
    MDB_val name = {sizeof key, &key}, data = {0, NULL};
    if (!check(mdb_txn_begin(environment, NULL, MDB_RDONLY, &transaction))) return false;
    int error = mdb_get(transaction, db, &name, &data);
    copy_record(record, size, data.mv_data, data.mv_size);
    mdb_txn_abort(transaction);
    return error == MDB_NOTFOUND || check(error);
}

bool store_put(long key, const char *record, size_t size) {
    MDB_txn *transaction;
    MDB_val name = {sizeof key, &key}, data = {size, (void *)record};
    if (!check(mdb_txn_begin(environment, NULL, 0, &transaction))) return false;
    if (check(mdb_put(transaction, db, &name, &data, 0))) return check(mdb_txn_commit(transaction));
    mdb_txn_abort(transaction);
    return false;
}
