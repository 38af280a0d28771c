/* memory MEGABYTES [FILE]: allocates memory or reads a mapped file, prints "done" and waits for a signal. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

int main(int count, char **arguments) {
  size_t size = (size_t)atoi(arguments[1]) << 20;
  int has_file = count > 2;
  volatile char *memory = has_file ? mmap(NULL, size, PROT_READ, MAP_SHARED, open(arguments[2], O_RDONLY), 0)
                                   : mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) return 1;
  for (size_t offset = 0; offset < size; offset += 4096) {
    if (has_file)
      (void)memory[offset];
    else
      memory[offset] = 1;
  }
  return write(STDOUT_FILENO, "done", 4) < 0 || pause();
}
