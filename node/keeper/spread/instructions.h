/* The instructions that a deputy executes for its copy, as a pure function. For any other, the process returns. */
#ifndef MOSEY_SPREAD_INSTRUCTIONS_H
#define MOSEY_SPREAD_INSTRUCTIONS_H

#include "frames.h"

/*
 * Returns the size of the step's frame, or 0 if the instruction is not on the list. It must either query the CPU, or have
 * a single operand in memory that only the home has.
 */
size_t step_size(const struct step *step, const struct space *space);

#endif
