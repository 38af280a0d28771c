/**
 * Content-addressed storage for images, jars, scripts and input files. Start at {@link BlobStore}.
 */
package dev.mosey.node.store.blob;
