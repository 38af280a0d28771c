/**
 * Implements {@code srun} and {@code salloc}. {@link dev.mosey.tools.slurm.step.Srun} runs outside
 * a job, and {@link dev.mosey.tools.slurm.step.SrunPlanner} inside one.
 */
package dev.mosey.tools.slurm.step;
