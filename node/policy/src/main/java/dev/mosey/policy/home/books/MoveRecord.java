package dev.mosey.policy.home.books;

import dev.mosey.protocol.id.HostId;

/**
 * A committed migration.
 *
 * @param from the source
 * @param to the target
 * @param reason the reason code used in the move ledger
 * @param gainSeconds the predicted time saved
 * @param pausedAtMillis when the task paused, in epoch milliseconds on the home's clock; on the
 *     source's if that ran an older version
 * @param atMillis when the migration was committed, in epoch milliseconds on the home's clock
 */
public record MoveRecord(
    HostId from,
    HostId to,
    String reason,
    double gainSeconds,
    long pausedAtMillis,
    long atMillis) {}
