package dev.mosey.protocol.wire;

import org.jspecify.annotations.NullMarked;

/**
 * The network card through which a node's machine can be woken.
 *
 * @param mac its hardware address, as six hexadecimal pairs with colons
 * @param broadcast the IPv4 broadcast address of its subnet
 * @param memoryMb the memory that the node offers to tasks
 * @param asleep true if the node has announced that its machine is going to sleep
 */
@NullMarked
public record WakeTarget(String mac, String broadcast, long memoryMb, boolean asleep) {}
