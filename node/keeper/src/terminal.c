/*
 * The terminal of a body. Its warden leads the session that the terminal controls, as a shell does, and the body is a
 * job in the foreground: so Ctrl-Z stops it, and the warden is told.
 */
#define _GNU_SOURCE
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

bool terminal_open(uint16_t rows, uint16_t columns, int *master, int *slave) {
  char name[64];
  *master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (*master < 0 || grantpt(*master) < 0 || unlockpt(*master) < 0) return false;
  if ((errno = ptsname_r(*master, name, sizeof name)) != 0) return false;
  set_nonblocking(*master);
  *slave = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (*slave < 0 || !terminal_resize(*master, rows, columns)) return false;
  /* For good; the terminal leaves the session by itself when our end of it is closed. */
  if (getsid(0) != getpid()) setsid();
  signal(SIGCHLD, SIG_DFL); /* the keeper did not want to hear of stops */
  return ioctl(*slave, TIOCSCTTY, 0) == 0;
}

bool terminal_resize(int master, uint16_t rows, uint16_t columns) {
  struct winsize size = {.ws_row = rows, .ws_col = columns};
  /* The kernel sends SIGWINCH to whoever is in the foreground; of a pipe it refuses this. */
  return ioctl(master, TIOCSWINSZ, &size) == 0;
}
