package dev.mosey.sim.cluster;

import java.util.Arrays;

/**
 * A queue of future events, ordered by time and then by insertion. Implemented as a binary heap
 * over parallel arrays.
 */
final class EventQueue {
  private long[] times = new long[1_024];
  private long[] sequences = new long[1_024];
  private long[] events = new long[1_024];
  private int size;
  private long nextSequence;

  long nextTime() {
    return size == 0 ? Long.MAX_VALUE : times[0];
  }

  void add(long time, long event) {
    if (size == times.length) {
      times = Arrays.copyOf(times, 2 * size);
      sequences = Arrays.copyOf(sequences, 2 * size);
      events = Arrays.copyOf(events, 2 * size);
    }
    int index = size++;
    long sequence = nextSequence++;
    while (index > 0) {
      int parent = index - 1 >>> 1;
      if (times[parent] < time || times[parent] == time && sequences[parent] < sequence) {
        break;
      }
      copy(parent, index);
      index = parent;
    }
    times[index] = time;
    sequences[index] = sequence;
    events[index] = event;
  }

  /** Removes and returns the earliest event. */
  long poll() {
    long earliest = events[0];
    size--;
    if (size > 0) {
      siftDown();
    }
    return earliest;
  }

  private void siftDown() {
    long time = times[size];
    long sequence = sequences[size];
    long event = events[size];
    int index = 0;
    while (2 * index + 1 < size) {
      int child = 2 * index + 1;
      if (child + 1 < size && isBefore(child + 1, child)) {
        child++;
      }
      if (time < times[child] || time == times[child] && sequence < sequences[child]) {
        break;
      }
      copy(child, index);
      index = child;
    }
    times[index] = time;
    sequences[index] = sequence;
    events[index] = event;
  }

  private boolean isBefore(int i, int j) {
    return times[i] < times[j] || times[i] == times[j] && sequences[i] < sequences[j];
  }

  private void copy(int from, int to) {
    times[to] = times[from];
    sequences[to] = sequences[from];
    events[to] = events[from];
  }
}
