#include "supervisor.h"

#include <pthread.h>

static pthread_mutex_t state = PTHREAD_MUTEX_INITIALIZER;

void lock_state(void) { pthread_mutex_lock(&state); }

void unlock_state(void) { pthread_mutex_unlock(&state); }
