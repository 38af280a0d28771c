/*
 * The pseudo-terminal of a workload. Like a shell, the warden leads the terminal's session and runs the workload as the
 * foreground job, so Ctrl-Z stops the workload and the warden is notified.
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
  /* The warden stays a session leader. Closing the master detaches the terminal from the session. */
  if (getsid(0) != getpid()) setsid();
  signal(SIGCHLD, SIG_DFL); /* clears the SA_NOCLDSTOP inherited from the keeper */
  return ioctl(*slave, TIOCSCTTY, 0) == 0;
}

bool terminal_resize(int master, uint16_t rows, uint16_t columns) {
  struct winsize size = {.ws_row = rows, .ws_col = columns};
  /* The kernel sends SIGWINCH to the foreground process group. On a pipe, the call fails. */
  return ioctl(master, TIOCSWINSZ, &size) == 0;
}
