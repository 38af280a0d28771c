/** Finds jobs for the Slurm commands, and presents them in Slurm's terms. */
package dev.mosey.tools.slurm.job;
