/**
 * The archive format in which checkpoints, input files and result files are transferred between
 * machines.
 */
package dev.mosey.protocol.image;
