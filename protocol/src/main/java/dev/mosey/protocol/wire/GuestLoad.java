package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.NodeName;
import org.jspecify.annotations.NullMarked;

/**
 * The tasks that a host runs for one user of another home. They count toward the user's limits
 * while that home is absent.
 *
 * @param home the home of the tasks
 * @param user their owner
 * @param load their number and their requests
 */
@NullMarked
public record GuestLoad(NodeName home, String user, UserLoad load) {}
