/*
 * Lets a dynamically linked program that is built on a new glibc load on glibc 2.17. The linker binds each function to
 * its newest version; the Makefile redirects the functions below (ld --wrap), and this file calls their first version.
 * NativeProgramsTest fails if a program needs a function that is missing here.
 */
#include <pthread.h>
#include <semaphore.h>

#ifdef __x86_64__
#define FIRST_VERSION "GLIBC_2.2.5"
#else
#define FIRST_VERSION "GLIBC_2.17"
#endif

#define REDIRECT(name, target, type, parameters, arguments)   \
  type first_##name parameters;                               \
  __asm__(".symver first_" #name "," #target "@" FIRST_VERSION); \
  type __wrap_##name parameters { return first_##name arguments; }

/* Before 2.34, glibc runs the program's constructors through init, which is now NULL. These programs must have none. */
REDIRECT(__libc_start_main, __libc_start_main, int, (void *entry, int count, char **arguments, void *init, void *fini, void *loader_fini, void *stack),
         (entry, count, arguments, init, fini, loader_fini, stack))

/* glibc 2.34 moved these from libdl and libpthread. */
REDIRECT(dlopen, dlopen, void *, (const char *file, int flags), (file, flags))
REDIRECT(dlsym, dlsym, void *, (void *library, const char *name), (library, name))
REDIRECT(dlerror, dlerror, char *, (void), ())
REDIRECT(pthread_create, pthread_create, int, (pthread_t *thread, const pthread_attr_t *attributes, void *(*start)(void *), void *argument),
         (thread, attributes, start, argument))
REDIRECT(pthread_detach, pthread_detach, int, (pthread_t thread), (thread))
REDIRECT(sem_init, sem_init, int, (sem_t *semaphore, int is_shared, unsigned value), (semaphore, is_shared, value))
REDIRECT(sem_post, sem_post, int, (sem_t *semaphore), (semaphore))
REDIRECT(sem_wait, sem_wait, int, (sem_t *semaphore), (semaphore))

/* The headers of glibc 2.38 select variants that also accept the prefix 0b. */
REDIRECT(__isoc23_strtol, strtol, long, (const char *text, char **end, int base), (text, end, base))
REDIRECT(__isoc23_strtoul, strtoul, unsigned long, (const char *text, char **end, int base), (text, end, base))
REDIRECT(__isoc23_strtoull, strtoull, unsigned long long, (const char *text, char **end, int base), (text, end, base))
