#define _GNU_SOURCE
#include "tls.h"

#include <dlfcn.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/* The values of OpenSSL's macros, which are the same from version 1.1.1 on. */
enum { ERROR_WANT_READ = 2, ERROR_WANT_WRITE = 3, CONTROL_MODE = 33, CONTROL_READ_AHEAD = 41, CONTROL_MIN_VERSION = 123 };
enum { TLS_1_3 = 0x304, PARTIAL_WRITES = 1, VERIFY_PEER = 1, INIT_NO_CONFIGURATION = 0x80, INIT_NO_EXIT_HANDLER = 0x80000 };

static const char *const LIBRARIES[] = {"libssl.so.3", "libssl.so.4", "libssl.so.1.1"};
static const char IDENTITY[] = "mosey-spread";

typedef unsigned client_callback(struct tls *, const char *hint, char *identity, unsigned identity_size, uint8_t *key, unsigned key_size);
typedef unsigned server_callback(struct tls *, const char *identity, uint8_t *key, unsigned key_size);

#define FUNCTIONS(F)                                                    \
  F(int, OPENSSL_init_ssl, (uint64_t, const void *))                    \
  F(void *, TLS_method, (void))                                         \
  F(void *, SSL_CTX_new, (void *))                                      \
  F(long, SSL_CTX_ctrl, (void *, int, long, void *))                    \
  F(int, SSL_CTX_set_ciphersuites, (void *, const char *))              \
  F(int, SSL_CTX_set_num_tickets, (void *, size_t))                     \
  F(void, SSL_set_verify, (struct tls *, int, void *))                  \
  F(void, SSL_CTX_set_psk_client_callback, (void *, client_callback *)) \
  F(void, SSL_CTX_set_psk_server_callback, (void *, server_callback *)) \
  F(struct tls *, SSL_new, (void *))                                    \
  F(int, SSL_set_fd, (struct tls *, int))                               \
  F(void, SSL_set_accept_state, (struct tls *))                         \
  F(void, SSL_set_connect_state, (struct tls *))                        \
  F(int, SSL_do_handshake, (struct tls *))                              \
  F(int, SSL_session_reused, (struct tls *))                            \
  F(int, SSL_read, (struct tls *, void *, int))                         \
  F(int, SSL_write, (struct tls *, const void *, int))                  \
  F(int, SSL_get_error, (struct tls *, int))                            \
  F(void, SSL_free, (struct tls *))                                     \
  F(void, ERR_clear_error, (void))                                      \
  F(uint8_t *, SHA256, (const void *, size_t, uint8_t *))

#define DECLARE(type, name, parameters) static type(*name) parameters;
FUNCTIONS(DECLARE)

static void *context;
static uint8_t shared_key[TLS_KEY_BYTES];

static unsigned give_server_key(struct tls *tls, const char *identity, uint8_t *key, unsigned key_size) {
  (void)tls;
  if (!identity || strcmp(identity, IDENTITY) != 0 || key_size < sizeof shared_key) return 0;
  memcpy(key, shared_key, sizeof shared_key);
  return sizeof shared_key;
}

static unsigned give_client_key(struct tls *tls, const char *hint, char *identity, unsigned identity_size, uint8_t *key, unsigned key_size) {
  (void)hint;
  snprintf(identity, identity_size, "%s", IDENTITY);
  return give_server_key(tls, identity, key, key_size);
}

const char *tls_load(const uint8_t key[TLS_KEY_BYTES]) {
  void *library = NULL;
  for (size_t i = 0; !library && i < LENGTH(LIBRARIES); i++) library = dlopen(LIBRARIES[i], RTLD_NOW);
  if (!library) return "OpenSSL is missing; install libssl3 or openssl-libs";
#define RESOLVE(type, name, parameters) \
  if (!(name = (type(*) parameters)dlsym(library, #name))) return "OpenSSL is too old; install version 1.1.1 or later";
  FUNCTIONS(RESOLVE)
  memcpy(shared_key, key, sizeof shared_key);
  /* A pre-shared key from these callbacks needs a suite with SHA-256. */
  if (!OPENSSL_init_ssl(INIT_NO_CONFIGURATION | INIT_NO_EXIT_HANDLER, NULL) || !(context = SSL_CTX_new(TLS_method())) ||
      !SSL_CTX_ctrl(context, CONTROL_MIN_VERSION, TLS_1_3, NULL) || !SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256"))
    return "OpenSSL does not offer TLS 1.3";
  SSL_CTX_ctrl(context, CONTROL_MODE, PARTIAL_WRITES, NULL);
  SSL_CTX_ctrl(context, CONTROL_READ_AHEAD, 1, NULL);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_psk_client_callback(context, give_client_key);
  SSL_CTX_set_psk_server_callback(context, give_server_key);
  return NULL;
}

void digest(const void *data, size_t size, uint8_t result[DIGEST_BYTES]) {
  if (!SHA256(data, size, result)) fail("OpenSSL cannot compute SHA-256");
}

struct tls *tls_open(int socket, bool is_server) {
  struct tls *tls = SSL_new(context);
  if (!tls || !SSL_set_fd(tls, socket)) fail("out of memory");
  /* The server has no certificate, and the client trusts none, so only the key can authenticate them. */
  if (!is_server) SSL_set_verify(tls, VERIFY_PEER, NULL);
  (is_server ? SSL_set_accept_state : SSL_set_connect_state)(tls);
  return tls;
}

void tls_close(struct tls *tls) { SSL_free(tls); }

static int interpret(struct tls *tls, int result, short *events) {
  if (result > 0) return result;
  int error = SSL_get_error(tls, result);
  ERR_clear_error();
  *events = error == ERROR_WANT_READ ? POLLIN : POLLOUT;
  return error == ERROR_WANT_READ || error == ERROR_WANT_WRITE ? 0 : -1;
}

int tls_handshake(struct tls *tls, short *events) {
  int result = interpret(tls, SSL_do_handshake(tls), events);
  /* OpenSSL reports the use of a pre-shared key as a resumed session. */
  return result > 0 && !SSL_session_reused(tls) ? -1 : result;
}

int tls_read(struct tls *tls, void *data, size_t size, short *events) { return interpret(tls, SSL_read(tls, data, (int)size), events); }

int tls_write(struct tls *tls, const void *data, size_t size, short *events) { return interpret(tls, SSL_write(tls, data, (int)size), events); }
