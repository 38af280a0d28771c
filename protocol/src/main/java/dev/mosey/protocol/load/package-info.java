/**
 * The load figures and tunes that nodes spread by gossip. Start with {@link
 * dev.mosey.protocol.load.LoadReport}.
 */
package dev.mosey.protocol.load;
