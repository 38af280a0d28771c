#ifndef MOSEY_COMMAND_H
#define MOSEY_COMMAND_H

#include <sys/ioctl.h>

/* A command to the mount, sent with an ioctl on an exported directory. The reply replaces it, and is empty on success. */
enum { COMMAND_BYTES = 4096 };
#define MOUNT_COMMAND _IOWR('M', 1, char[COMMAND_BYTES])

#endif
