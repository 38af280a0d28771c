package dev.mosey.protocol.wire;

/**
 * A home's request to shorten a lease, because a recent checkpoint makes the task cheap to recover.
 * The home relies on the shorter duration only once the host has reported the ID.
 *
 * @param id identifies an unbroken series of such renewals; never 0
 * @param millis the duration of the lease and its extensions, until a renewal without this request
 */
public record ShortLease(long id, long millis) {}
