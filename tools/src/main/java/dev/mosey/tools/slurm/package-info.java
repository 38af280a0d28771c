/**
 * Slurm-compatible commands for existing scripts and workflow tools. Start with {@link
 * dev.mosey.tools.slurm.Sbatch}.
 */
package dev.mosey.tools.slurm;
