"""Damages a closed embedded store in a way that no checksum shows."""

import ctypes
import ctypes.util
from ctypes import POINTER, byref, c_char_p, c_size_t, c_void_p


class Handle(c_void_p):
    """ctypes would return a plain c_void_p as an int, and pass that on as 32 bits."""


def empty_table(store, table):
    library = ctypes.CDLL(ctypes.util.find_library("rocksdb"))

    def call(name, *args, returns=Handle):
        function = getattr(library, f"rocksdb_{name}")
        function.restype = returns
        return function(*args)

    def checked(name, *args, returns=Handle):
        error = c_char_p()
        result = call(name, *args, byref(error), returns=returns)
        assert error.value is None, error.value
        return result

    options, count = call("options_create"), c_size_t()
    names = checked("list_column_families", options, bytes(store), byref(count), returns=POINTER(c_char_p))
    n = count.value
    tables = (Handle * n)()
    db = checked("open_column_families", options, bytes(store), n, names, (Handle * n)(*[options] * n), tables)
    every_key = (b"", c_size_t(0), b"\xff" * 64, c_size_t(64))
    checked("delete_range_cf", db, call("writeoptions_create"), tables[names[:n].index(table.encode())], *every_key)
    for handle in tables:
        call("column_family_handle_destroy", handle)
    call("close", db)
