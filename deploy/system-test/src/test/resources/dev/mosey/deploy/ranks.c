/*
 * Prints the size of the MPI world and the sum of its ranks. With "abort" or "crash", rank 1 fails first. With "leave",
 * rank 1 exits with 0 while the others need it. With "unfinalized", no rank calls MPI_Finalize, and rank 0 exits last.
 * With "late-abort", the last rank aborts after the result is printed.
 */
#include <mpi.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
  int rank, size, sum, local_size;
  MPI_Comm node;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  if (argc > 1 && strcmp(argv[1], "late-abort") != 0) {
    MPI_Barrier(MPI_COMM_WORLD);
    if (strcmp(argv[1], "unfinalized") == 0) return sleep(rank == 0 ? 2 : 1);
    if (strcmp(argv[1], "leave") == 0) return rank == 1 ? 0 : MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    if (rank != 1) sleep(600);
    if (strcmp(argv[1], "abort") == 0) MPI_Abort(MPI_COMM_WORLD, 7);
    _exit(5);
  }
  MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
  MPI_Comm_split_type(MPI_COMM_WORLD, MPI_COMM_TYPE_SHARED, 0, MPI_INFO_NULL, &node);
  MPI_Comm_size(node, &local_size);
  if (rank == 0) printf("size=%d local=%d sum=%d\n", size, local_size, sum);
  if (argc > 1) {
    fflush(stdout);
    MPI_Barrier(MPI_COMM_WORLD);
    if (rank != size - 1) sleep(600);
    MPI_Abort(MPI_COMM_WORLD, 7);
  }
  return MPI_Finalize();
}
