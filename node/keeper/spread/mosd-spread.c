/*
 * Runs a command on this machine, and lets its busy processes compute on others. A process stops, a copy of its memory
 * runs in a slot, and the stopped process, its deputy, executes the copy's system calls and its accesses to shared memory.
 * Anything that is not on the lists in calls.c and instructions.c sends the process home. Read supervisor.h, deputy.h,
 * copy.h and frames.h first.
 *
 *   mosd-spread run COUNT BROKER_WORD... COMMAND_WORD...    for mosrun --spread; COUNT is the number of the broker's words
 *   mosd-spread slot                                        as a task on another node
 *   mosd-spread replay                                      for the work of a lost slot
 *
 * With MOSEY_SPREAD_FORCE, which is for tests, every process leaves as often as it can.
 */
#include "copy.h"
#include "supervisor.h"

#include <string.h>

int main(int count, char **arguments) {
  if (count == 2 && strcmp(arguments[1], "slot") == 0) return run_slot();
  if (count == 2 && strcmp(arguments[1], "replay") == 0) return run_replay();
  long broker_count = count > 2 && strcmp(arguments[1], "run") == 0 ? strtol(arguments[2], NULL, 10) : 0;
  if (broker_count < 1 || broker_count >= count - 3) fail("mosd-spread is internal; use 'mosrun --spread'");
  char **broker = memcpy(allocate((size_t)(broker_count + 1) * sizeof *broker), arguments + 3, (size_t)broker_count * sizeof *broker);
  supervise(broker, arguments + 3 + broker_count);
}
