/* Stops its process group while a child is between vfork and exec, as a suspension of a shell script can. */
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

int main(void) {
  pid_t child = vfork();
  if (child == 0) {
    kill(0, SIGSTOP);
    execlp("sleep", "sleep", "0.5", (char *)NULL);
    _exit(127);
  }
  int status;
  if (waitpid(child, &status, 0) != child) return 1;
  printf("status %d\n", status);
  return 0;
}
