package dev.mosey.examples;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.util.List;
import java.util.Locale;

/**
 * Prices an Asian call option (paid on the year's average price) by Monte Carlo simulation, with
 * the standard error. Also prices the plain European call, whose exact price is known, as a check.
 *
 * <p>The random numbers depend only on the state, and all functions come from {@link StrictMath},
 * so the output is identical whether or not the program migrates.
 *
 * <p>Arguments: the number of paths (1 to 10^12), and optionally the seed. Price and strike are
 * 100, the rate is 3 %, the volatility is 20 %, and the year has 50 dates.
 */
public final class OptionPrice implements Program<OptionPrice.State> {
  private static final int PATHS_PER_STEP = 2_000;
  private static final int DATES = 50;
  private static final double PRICE = 100;
  private static final double STRIKE = 100;
  private static final double RATE = 0.03;
  private static final double VOLATILITY = 0.2;
  private static final double YEARS_PER_DATE = 1.0 / DATES;

  /**
   * The progress of the simulation.
   *
   * @param paths the total number of paths to simulate
   * @param done the number of paths simulated so far
   * @param random the state of the random number generator
   * @param asian the sum of the Asian call's discounted payoffs
   * @param asianSquares the sum of the squares of those payoffs
   * @param european the sum of the European call's discounted payoffs
   * @param europeanSquares the sum of the squares of those payoffs
   */
  public record State(
      long paths,
      long done,
      long random,
      double asian,
      double asianSquares,
      double european,
      double europeanSquares) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    long paths = Arguments.parseLong(arguments, 0, "the number of paths", 1, 1_000_000_000_000L);
    long seed =
        arguments.size() > 1
            ? Arguments.parseLong(arguments, 1, "the seed", 0, Long.MAX_VALUE)
            : context.task().orElse(0);
    return new State(paths, 0, seed, 0, 0, 0, 0);
  }

  @Override
  public Step<State> step(State state, Context context) {
    double drift = (RATE - VOLATILITY * VOLATILITY / 2) * YEARS_PER_DATE;
    double volatilityPerDate = VOLATILITY * StrictMath.sqrt(YEARS_PER_DATE);
    double discount = StrictMath.exp(-RATE);
    Normal normal = new Normal(state.random());
    double asian = state.asian();
    double asianSquares = state.asianSquares();
    double european = state.european();
    double europeanSquares = state.europeanSquares();
    long end = Math.min(state.paths(), state.done() + PATHS_PER_STEP);
    for (long path = state.done(); path < end; path++) {
      double logReturn = 0;
      double priceSum = 0;
      double price = PRICE;
      for (int date = 0; date < DATES; date++) {
        logReturn += drift + volatilityPerDate * normal.next();
        price = PRICE * StrictMath.exp(logReturn);
        priceSum += price;
      }
      double asianPayoff = discount * Math.max(priceSum / DATES - STRIKE, 0);
      double europeanPayoff = discount * Math.max(price - STRIKE, 0);
      asian += asianPayoff;
      asianSquares += asianPayoff * asianPayoff;
      european += europeanPayoff;
      europeanSquares += europeanPayoff * europeanPayoff;
    }
    State next =
        new State(
            state.paths(), end, normal.state(), asian, asianSquares, european, europeanSquares);
    context.progress(end * 100 / state.paths() + " %, " + formatEstimate(asian, asianSquares, end));
    if (end < state.paths()) {
      return Step.next(next);
    }
    context.println("paths     " + end);
    context.println("asian     " + formatEstimate(asian, asianSquares, end));
    context.println("european  " + formatEstimate(european, europeanSquares, end));
    return Step.done();
  }

  /** Formats the mean and its standard error. */
  private static String formatEstimate(double sum, double squares, long count) {
    double mean = sum / count;
    double variance = Math.max(squares / count - mean * mean, 0);
    return String.format(Locale.ROOT, "%.9f +- %.9f", mean, StrictMath.sqrt(variance / count));
  }

  /**
   * Generates normally distributed numbers in pairs (Marsaglia's polar method) from a 64-bit
   * counter scrambled by the SplitMix64 finalizer (Steele, Lea, Flood 2014).
   */
  private static final class Normal {
    private static final long GOLDEN_GAMMA = 0x9e3779b97f4a7c15L;
    private long counter;
    private double spare = Double.NaN;

    Normal(long state) {
      this.counter = state;
    }

    /** Must be called after an even number of draws, because the spare value is not saved. */
    long state() {
      return counter;
    }

    double next() {
      if (!Double.isNaN(spare)) {
        double value = spare;
        spare = Double.NaN;
        return value;
      }
      double x;
      double y;
      double square;
      do {
        x = 2 * uniform() - 1;
        y = 2 * uniform() - 1;
        square = x * x + y * y;
      } while (square >= 1 || square == 0);
      double factor = StrictMath.sqrt(-2 * StrictMath.log(square) / square);
      spare = y * factor;
      return x * factor;
    }

    private double uniform() {
      counter += GOLDEN_GAMMA;
      long z = counter;
      z = (z ^ (z >>> 30)) * 0xbf58476d1ce4e5b9L;
      z = (z ^ (z >>> 27)) * 0x94d049bb133111ebL;
      return ((z ^ (z >>> 31)) >>> 11) * 0x1.0p-53;
    }
  }
}
