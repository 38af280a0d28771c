/* TLS 1.3 with a pre-shared key, and SHA-256, from the machine's OpenSSL. It is loaded at run time, so the build needs no headers. */
#ifndef MOSEY_SPREAD_TLS_H
#define MOSEY_SPREAD_TLS_H

#include "util.h"

enum { TLS_KEY_BYTES = 32, DIGEST_BYTES = 32 };

struct tls;

/* The main thread calls this before any other function. Returns the problem, or NULL. */
const char *tls_load(const uint8_t key[TLS_KEY_BYTES]);
void digest(const void *data, size_t size, uint8_t result[DIGEST_BYTES]);

struct tls *tls_open(int socket, bool is_server);
void tls_close(struct tls *tls);
/* These return a positive count, 0 if the socket must first become ready for *events, or -1 after a failure. */
int tls_handshake(struct tls *tls, short *events);
int tls_read(struct tls *tls, void *data, size_t size, short *events);
int tls_write(struct tls *tls, const void *data, size_t size, short *events);

#endif
