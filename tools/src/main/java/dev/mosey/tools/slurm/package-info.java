/** Slurm-compatible commands for existing scripts and workflow tools. */
package dev.mosey.tools.slurm;
