// Runs steps through JDBC.  README.md describes the protocol.
//
// Copyright (c) 2026, pg_quorum developers

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

public class JdbcRunner {
    static class Step {
        int id;
        String kind;
        String sql;
        List<String> parameters;
        List<Step> statements;
        List<Step> steps;
        boolean commits;
    }

    static class Request {
        int port;
        Step step;
    }

    static final Map<Integer, Object> OUTCOMES = new HashMap<>();

    static void bind(PreparedStatement prepared, List<Step> statements) throws SQLException {
        int number = 0;
        for (Step statement : statements) {
            for (String parameter : statement.parameters) {
                prepared.setString(++number, parameter);
            }
        }
    }

    static List<List<String>> rowsOf(ResultSet result) throws SQLException {
        List<List<String>> rows = new ArrayList<>();
        while (result.next()) {
            List<String> row = new ArrayList<>();
            for (int column = 1; column <= result.getMetaData().getColumnCount(); column++) {
                row.add(result.getString(column));
            }
            rows.add(row);
        }
        return rows;
    }

    // The driver splits the text, and sends all statements before the first answer.
    static List<Object> execute(Connection connection, List<Step> statements) throws SQLException {
        String sql = String.join("; ", statements.stream().map(each -> each.sql).toList());
        try (PreparedStatement prepared = connection.prepareStatement(sql)) {
            bind(prepared, statements);
            List<Object> results = new ArrayList<>();
            for (boolean hasRows = prepared.execute(); results.size() < statements.size();
                    hasRows = prepared.getMoreResults()) {
                results.add(hasRows ? rowsOf(prepared.getResultSet()) : prepared.getUpdateCount());
            }
            return results;
        }
    }

    static int[] batch(Connection connection, List<Step> statements) throws SQLException {
        try (PreparedStatement prepared = connection.prepareStatement(statements.get(0).sql)) {
            for (Step statement : statements) {
                bind(prepared, List.of(statement));
                prepared.addBatch();
            }
            return prepared.executeBatch();
        }
    }

    static String block(Connection connection, Step block) throws SQLException {
        Savepoint savepoint = connection.getAutoCommit() ? null : connection.setSavepoint();
        connection.setAutoCommit(false);
        boolean commits = block.steps.stream().allMatch(step -> perform(connection, step)) && block.commits;
        if (savepoint == null) {
            endTransaction(connection, commits);
        } else if (commits) {
            connection.releaseSavepoint(savepoint);
        } else {
            connection.rollback(savepoint);
        }
        return commits ? "committed" : "rolled back";
    }

    static void endTransaction(Connection connection, boolean commits) throws SQLException {
        try {
            if (commits) {
                connection.commit();
            } else {
                connection.rollback();
            }
        } finally {
            if (!connection.isClosed()) {
                connection.setAutoCommit(true);
            }
        }
    }

    static boolean perform(Connection connection, Step step) {
        try {
            Object result = switch (step.kind) {
                case "block" -> block(connection, step);
                case "batch" -> batch(connection, step.statements);
                case "statement" -> execute(connection, List.of(step)).get(0);
                default -> execute(connection, step.statements);
            };
            OUTCOMES.put(step.id, Map.of("result", result));
            return true;
        } catch (SQLException error) {
            OUTCOMES.put(step.id, Map.of("error", error.getSQLState(), "message", error.getMessage()));
            return false;
        }
    }

    public static void main(String[] arguments) throws Exception {
        Gson gson = new Gson();
        Map<Integer, Connection> connections = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; OUTCOMES.clear()) {
            Request request = gson.fromJson(line, Request.class);
            if (request.step != null) {
                perform(connections.get(request.port), request.step);
            } else {
                String url = "jdbc:postgresql://127.0.0.1:" + request.port + "/postgres?sslmode=disable";
                Connection former = connections.put(request.port,
                        DriverManager.getConnection(url, System.getenv("PGUSER"), ""));
                if (former != null) {
                    former.close();
                }
            }
            System.out.println(gson.toJson(OUTCOMES));
        }
    }
}
