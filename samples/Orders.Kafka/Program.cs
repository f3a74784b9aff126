// The billing process of the shop: Orders.Kafka BROKERS INVOICE_FILE BUG
using Wiber.Samples.Orders;

new Shop(args[0], args[1], Enum.Parse<Bug>(args[2])).Bill();
