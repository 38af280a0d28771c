/* Usage: append DIRECTORY NAME. Appends a line to a file, whose full path is never in memory. */
#include <fcntl.h>
#include <unistd.h>

int main(int count, char **arguments) {
  int file = count == 3 ? openat(open(arguments[1], O_DIRECTORY), arguments[2], O_WRONLY | O_CREAT | O_APPEND, 0640) : -1;
  return write(file, "one\n", 4) != 4;
}
