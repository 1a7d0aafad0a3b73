/* protocol_number.h -- the version of the protocol between Pinfold's own programs. */
#pragma once

/* Servers and workers work together only if their numbers are equal, and the command line refuses
 * a server with a lower number.  Raise it when a message between them changes its meaning, or when
 * one of them starts to rely on something new in another.  A program that sends no number has 0. */
#define PINFOLD_PROTOCOL 1
