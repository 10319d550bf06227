/*
 * Tap.java - results in TAP, and requests to the test that runs this program.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/java/Tap.java
 */
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

final class Tap {
    /** How many seconds anything may take that should happen soon. */
    static final int LIMIT = 60;

    static boolean failed;
    private static int count;
    private static final BufferedReader input = new BufferedReader(new InputStreamReader(System.in));

    static void ok(String name, boolean passed, Object words) {
        System.out.println((passed ? "ok " : "not ok ") + ++count + " - " + name);
        if (!passed) {
            failed = true;
            System.out.println("# " + String.valueOf(words).replace("\n", "\n# "));
        }
        System.out.flush();
    }

    static void equal(String name, Object got, Object expected) {
        ok(name, got.equals(expected), "got " + got + ", expected " + expected);
    }

    /** The result of a call, or the exception that the client reports. */
    static <T> T get(CompletableFuture<T> future) throws Exception {
        try {
            return future.get(LIMIT, TimeUnit.SECONDS);
        } catch (ExecutionException error) {
            throw error.getCause() instanceof Exception cause ? cause : error;
        }
    }

    static boolean until(Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + LIMIT * 1_000_000_000L; System.nanoTime() < end; Thread.sleep(50)) {
            if (condition.call()) {
                return true;
            }
        }
        return false;
    }

    interface Checks {
        void run() throws Exception;
    }

    /** Run a group of checks.  An exception that they do not expect ends only this group. */
    static void part(String name, Checks checks) {
        try {
            checks.run();
        } catch (Exception error) {
            ok(name + " runs to its end", false, error + "\n" + String.join("\n",
                    java.util.Arrays.stream(error.getStackTrace()).map(Object::toString).toList()));
        }
    }

    /** Have the test stop or start a member or expire leases, and return when that is done. */
    static void member(String action, int number) throws Exception {
        System.out.println(action + " " + number);
        System.out.flush();
        input.readLine();
    }

    static void end() {
        System.out.println("1.." + count);
        System.out.flush();
    }
}
