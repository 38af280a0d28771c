/**
 * Parses Slurm's options and translates them to Mosey's, for the Slurm-compatible commands and for
 * {@code #SBATCH} directives. Start with {@link dev.mosey.tools.slurm.option.SbatchOptions}.
 */
package dev.mosey.tools.slurm.option;
