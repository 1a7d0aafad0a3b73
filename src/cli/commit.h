/* commit.h -- the commit that the program was built from, as tools/commit prints it. */
#pragma once

extern const char source_commit[];
