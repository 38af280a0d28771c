/** The output fields of squeue, sacct and sinfo. */
package dev.mosey.tools.slurm.field;
