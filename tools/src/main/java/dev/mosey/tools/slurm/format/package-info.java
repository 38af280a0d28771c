/** Slurm's output layouts, sort orders and notations for times and sizes. */
package dev.mosey.tools.slurm.format;
