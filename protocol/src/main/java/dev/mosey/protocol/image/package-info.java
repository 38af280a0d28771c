/**
 * The archive format in which checkpoints, input files and result files are transferred between
 * machines. Start with {@link dev.mosey.protocol.image.DirectoryImage}.
 */
package dev.mosey.protocol.image;
