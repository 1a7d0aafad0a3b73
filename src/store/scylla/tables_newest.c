#include "store/scylla/tables.h"

const int tables_newest = 9;
