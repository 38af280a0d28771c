package dev.mosey.node.keeper;

import java.util.Map;

/**
 * A keeper between two daemons of one process: what the program that takes this one's place needs
 * to go on with it. The descriptors are open in this process, and stay so in its successor.
 *
 * @param pid the keeper's process id
 * @param toKeeper the pipe to it
 * @param fromKeeper the pipe from it
 * @param complaints its stderr
 * @param lastBody the greatest body id that was used
 * @param unsaid frames that it is still to be sent, or null
 * @param rooms of bodies that have not taken all their input: how much more they would take now; or
 *     null
 */
public record KeeperHandoverState(
    long pid,
    int toKeeper,
    int fromKeeper,
    int complaints,
    long lastBody,
    byte[] unsaid,
    Map<Long, Integer> rooms) {
  /** One to which nothing is to be said, and that has no input on its way. */
  public KeeperHandoverState(
      long pid, int toKeeper, int fromKeeper, int complaints, long lastBody) {
    this(pid, toKeeper, fromKeeper, complaints, lastBody, null, null);
  }

  KeeperHandoverState with(byte[] frames, Map<Long, Integer> left) {
    return new KeeperHandoverState(pid, toKeeper, fromKeeper, complaints, lastBody, frames, left);
  }
}
