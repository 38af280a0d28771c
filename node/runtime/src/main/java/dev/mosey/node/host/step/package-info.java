/**
 * Lets a Slurm job start job steps with {@code srun}. Start with {@link
 * dev.mosey.node.host.step.StepEnvironment}.
 */
package dev.mosey.node.host.step;
