"""The handshake with a client.

The relay offers no capability that changes the format of later packets, so it can pass those on unchanged
over a connection that PyMySQL has opened.
"""

import struct
from enum import IntFlag
from hashlib import sha1, sha256
from secrets import compare_digest, token_hex
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.mysql.packets import EOF, OK, Reader, Status, build_error


class Capability(IntFlag):
    LONG_PASSWORD = 1
    FOUND_ROWS = 1 << 1
    LONG_FLAG = 1 << 2
    CONNECT_WITH_DB = 1 << 3
    LOCAL_FILES = 1 << 7
    IGNORE_SPACE = 1 << 8
    PROTOCOL_41 = 1 << 9
    TRANSACTIONS = 1 << 13
    SECURE_CONNECTION = 1 << 15
    MULTI_STATEMENTS = 1 << 16
    MULTI_RESULTS = 1 << 17
    PREPARED_MULTI_RESULTS = 1 << 18
    PLUGIN_AUTH = 1 << 19


_OFFERED: Final = sum(Capability)
_PROTOCOL_VERSION: Final = b"\x0a"
_UTF8MB4: Final = 45
_FIXED_FIELDS: Final = struct.Struct("<I4xB23x")
"""The start of the client's response, with its capabilities and collation. A request for TLS ends there."""
_NATIVE: Final = b"mysql_native_password"
_SHA2: Final = b"caching_sha2_password"
_SHA2_SUCCESS: Final = b"\x01\x03"


class Login:
    def __init__(self, version: str, password: str) -> None:
        self.capabilities = self.collation = 0
        self.database = ""
        self.is_accepted = self.is_refused = False
        self._version, self._password = version, password.encode()
        self._plugin = _NATIVE if "MariaDB" in version else _SHA2
        self._salt = token_hex(10).encode()

    def greet(self, connection_id: int) -> bytes:
        high, low = divmod(_OFFERED, 1 << 16)
        start = struct.pack(
            "<I8sxHBHH", connection_id, self._salt[:8], low, _UTF8MB4, Status.AUTOCOMMIT, high
        )
        end = struct.pack("<B10x12sx", len(self._salt) + 1, self._salt[8:])
        return _PROTOCOL_VERSION + self._version.encode() + b"\0" + start + end + self._plugin + b"\0"

    def respond(self, payload: bytes) -> list[bytes]:
        """Return the replies to a packet of the login, or of a later change of the user."""
        if self.is_accepted:
            self.is_accepted = False
            return self._check(*self._read_change_of_user(payload))
        return (
            self._check(payload, self._plugin)
            if self.capabilities
            else self._check(*self._read_response(payload))
        )

    def _check(self, proof: bytes, plugin: bytes) -> list[bytes]:
        if plugin != self._plugin and self._password:
            return [EOF + self._plugin + b"\0" + self._salt + b"\0"]  # a request to switch
        if self._password and not compare_digest(proof, self._compute_proof()):
            self.is_refused = True
            return [build_error(1045, "Access denied: log in with db.user and db.password", "28000")]
        self.is_accepted = True
        success = OK + struct.pack("<2xH2x", Status.AUTOCOMMIT)
        return [_SHA2_SUCCESS, success] if len(proof) == sha256().digest_size else [success]

    def _read_response(self, payload: bytes) -> tuple[bytes, bytes]:
        """Note the client's options, and return its proof of the password and the plugin that made it."""
        if len(payload) <= _FIXED_FIELDS.size:
            raise DscheckError("a client of MySQL requires TLS, which db.url does not offer: turn it off")
        reader = Reader(payload)
        capabilities, self.collation = _FIXED_FIELDS.unpack(reader.read(_FIXED_FIELDS.size))
        self.capabilities = capabilities & _OFFERED
        _user, proof = reader.read_until_zero(), reader.read_string()
        if capabilities & Capability.CONNECT_WITH_DB:
            self.database = reader.read_until_zero().decode(errors="replace")
        return proof, reader.read_until_zero()

    def _read_change_of_user(self, payload: bytes) -> tuple[bytes, bytes]:
        reader = Reader(payload[1:])
        _user, proof = reader.read_until_zero(), reader.read(reader.read_int(1))
        self.database = reader.read_until_zero().decode(errors="replace")
        self.collation = reader.read_int(2) or self.collation
        return proof, reader.read_until_zero()

    def _compute_proof(self) -> bytes:
        if self._plugin == _NATIVE:
            hashed = sha1(self._password).digest()
            mask = sha1(self._salt + sha1(hashed).digest()).digest()
        else:
            hashed = sha256(self._password).digest()
            mask = sha256(sha256(hashed).digest() + self._salt).digest()
        return bytes(left ^ right for left, right in zip(hashed, mask, strict=True))
