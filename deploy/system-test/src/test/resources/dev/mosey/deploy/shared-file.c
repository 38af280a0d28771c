/* Each rank reads what the next one has written, after the synchronization that MPI requires. */
#include <mpi.h>
#include <stdio.h>
#include <unistd.h>

int main(int argc, char **argv) {
  int rank, size, stale = 0, total;
  MPI_File file;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  MPI_File_open(MPI_COMM_WORLD, argv[1], MPI_MODE_CREATE | MPI_MODE_RDWR, MPI_INFO_NULL, &file);
  for (int round = 0; round < 20; round++) {
    int own = round * size + rank, next = round * size + (rank + 1) % size, value = -1;
    MPI_File_write_at(file, own * sizeof own, &own, 1, MPI_INT, MPI_STATUS_IGNORE);
    MPI_File_sync(file);
    MPI_Barrier(MPI_COMM_WORLD);
    MPI_File_sync(file);
    MPI_File_read_at(file, next * sizeof next, &value, 1, MPI_INT, MPI_STATUS_IGNORE);
    stale += value != next;
  }
  MPI_File_close(&file);
  MPI_Allreduce(&stale, &total, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
  if (rank != 0) pause();
  printf("stale=%d\n", total);
  fflush(stdout);
  return MPI_Abort(MPI_COMM_WORLD, 7);
}
